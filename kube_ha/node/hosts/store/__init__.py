"""The embedded store, which gives hosts what a bucket gives machines in a cloud.

Small objects are keys in a second, small etcd. Large objects are files on the same hosts. Consensus comes from etcd
alone: a file is immutable, and becomes visible only when a key names it.
"""
