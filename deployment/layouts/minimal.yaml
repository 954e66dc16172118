# The minimal layout: one storage server, one proxy and one archive, on one host.
# It undoes mistakes, but does not survive the loss of the host.
#
#   backstay up --config minimal.yaml

hosts:
  h1: {storages: [s0], proxies: [p0], archives: [a0]}

volumes:
  db: {kind: logged, size: 1G}

policies:
  daily: {volumes: ["*"], every: 1d, keep: "14d,12m"}

schedules:
  verify: {run: verify, volumes: ["*"], at: "04:00"}
