"""Emulated clouds: mock providers in `providers/`, and the scenarios of `kube-ha emulate` in `runs/`."""
