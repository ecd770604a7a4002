name: list-storm
title: A tenant lists 10 MB of ConfigMaps from 60 connections
needs: {masters: 1, members: 1}
named: true
steps:
  - {do: overload, target: masters, how: lists, seconds: 45}
