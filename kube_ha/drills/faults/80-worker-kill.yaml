name: worker-kill
title: A worker that runs an application pod loses power
needs: {masters: 1, members: 1, workers: 2}
steps:
  - {do: kill, target: worker, expect: {last_failure_max: 10}}
