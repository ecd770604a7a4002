name: small-objects
title: A tenant writes small ConfigMaps from 12 connections
needs: {masters: 1, members: 1}
named: true
steps:
  - {do: overload, target: masters, how: small-objects, seconds: 60}
