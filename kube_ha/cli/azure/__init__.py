"""The commands' part on Azure; each cloud's folder has the same names."""
