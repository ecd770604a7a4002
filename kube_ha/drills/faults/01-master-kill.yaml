name: master-kill
title: A control plane node loses power
needs: {masters: 1, members: 1}
steps:
  - {do: kill, target: master}
