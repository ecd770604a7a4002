"""The checks and the snapshot before a version change."""
