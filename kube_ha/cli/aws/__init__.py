"""The commands' part on AWS; each cloud's folder has the same names."""
