"""Operations on a running cluster, shared by the components and the command line. None of them starts Pulumi."""
