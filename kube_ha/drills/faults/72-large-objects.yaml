name: large-objects
title: A tenant writes ConfigMaps of 1 MB from two connections
needs: {masters: 1, members: 1}
named: true
steps:
  - {do: overload, target: masters, how: large-objects, seconds: 90}
