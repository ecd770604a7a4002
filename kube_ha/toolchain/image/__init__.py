"""Build the operating system image for the machines of local stacks, and list the files that all machines need."""
