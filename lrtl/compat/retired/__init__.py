"""Methods that gained nothing. They stay because a release offered them."""
