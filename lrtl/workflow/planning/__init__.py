"""What a call says before its first job: costs, checks, notices and stops."""
