# The fully duplicated layout: two hosts, each with a storage server, a proxy and an archive.
# Replace h1 and h2 with the names of your hosts. This command creates the group on h1,
# and tells you how to add h2:
#
#   backstay up --config duplicated.yaml

hosts:
  h1: {storages: [s0], proxies: [p0], archives: [a0], location: {rack: r1}}
  h2: {storages: [s1], proxies: [p1], archives: [a1], location: {rack: r2}}

# The client connects to both storage servers, and mirrors its writes with software RAID 1.
servers:
  s0: {nbdListen: "0.0.0.0:10809"}
  s1: {nbdListen: "0.0.0.0:10809"}

volumes:
  db:
    kind: logged
    size: 1G
    storage: s0
    standbys: {s1: {}}
    proxies: [p0, p1] # p1 takes over while p0 is down
    archives: [a0, a1] # a0 is the primary; both receive every change

policies:
  daily: {volumes: ["*"], every: 1d, keep: "14d,12m"}

schedules:
  verify-a0: {run: verify, volumes: ["*"], archive: a0, at: "04:00"}
  verify-a1: {run: verify, volumes: ["*"], archive: a1, at: "05:00"}
