"""Corrections of moto's differences from AWS, in moto's own process: importing a module here applies its part.

Each is held against AWS's documentation by `tests/integration/aws/emulator/`.
"""
