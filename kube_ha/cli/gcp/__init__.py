"""The commands' part on Google Cloud."""
