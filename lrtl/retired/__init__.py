"""Methods and interfaces that only earlier releases recommended. Tables reach them by name."""
