"""Every setting of every cloud stack changes as documented."""
