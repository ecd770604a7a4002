"""The Pulumi program for all stacks. Each stack's file in stacks/ defines what the program creates."""

from kube_ha.program import run

run()
