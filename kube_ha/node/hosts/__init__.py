"""Code that runs on the user's own servers (`cloud: hosts`), in place of a cloud. See docs/architecture.md."""
