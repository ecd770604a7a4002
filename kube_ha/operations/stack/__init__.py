"""The steps that complete an update."""
