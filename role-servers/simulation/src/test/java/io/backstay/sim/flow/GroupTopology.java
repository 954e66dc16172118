package io.backstay.sim.flow;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.sim.SimulatedGroup.ServerSpec;
import io.backstay.sim.SimulatedHost;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/**
 * The servers and volumes of a group.
 *
 * @param standbys by volume, a second storage to which its clients write
 * @param uniform whether all client requests are alike
 */
record GroupTopology(
    List<ServerSpec> seats,
    List<VolumeRecord> volumes,
    Map<String, String> standbys,
    boolean uniform) {
  private static final int BLOCK_BYTES = 4096;

  /** More than the size of a log device without its ring. */
  private static final long SUPER_BYTES = 64 << 10;

  private static final int TAIL_BYTES_MIN = 128 << 10;

  static GroupTopology random(RandomGenerator random) {
    List<ServerSpec> seats = new ArrayList<>();
    seats.add(new ServerSpec("nc", Role.CATALOG, "c0"));
    List<String> storages = some(random.nextInt(4) == 0 ? 2 : 1, "s");
    List<String> proxies = some(1 + random.nextInt(2), "p");
    List<String> archives = some(random.nextBoolean() ? 2 : 1, "a");
    for (String name : storages) seats.add(new ServerSpec("n" + name, Role.STORAGE, name));
    for (String name : archives) seats.add(new ServerSpec("n" + name, Role.ARCHIVE, name));
    for (String name : proxies) seats.add(new ServerSpec("n" + name, Role.PROXY, name));
    List<VolumeRecord> volumes = new ArrayList<>();
    int many = 1 + random.nextInt(2);
    for (int i = 0; i < many; i++)
      volumes.add(volume("v" + i, storages.get(i % storages.size()), proxies, archives, random));
    Map<String, String> standbys = new TreeMap<>();
    for (VolumeRecord volume : volumes)
      storages.stream()
          .filter(storage -> !storage.equals(volume.storage()))
          .forEach(storage -> standbys.put(volume.volume(), storage));
    return new GroupTopology(seats, volumes, standbys, random.nextInt(4) == 0);
  }

  private static List<String> some(int many, String letter) {
    List<String> names = new ArrayList<>();
    for (int i = 0; i < many; i++) names.add(letter + i);
    return names;
  }

  private static VolumeRecord volume(
      String name,
      String storage,
      List<String> proxies,
      List<String> archives,
      RandomGenerator random) {
    boolean own = random.nextBoolean();
    String place = own ? SimulatedHost.STATE + "/volumes/" + name : "/dev/" + name;
    int tail = TAIL_BYTES_MIN << random.nextInt(2);
    long log = SUPER_BYTES + 4L * tail + BLOCK_BYTES * random.nextLong(200);
    WriteLogConfig plan =
        new WriteLogConfig(
            place + (own ? "/log-device" : "-log"),
            log,
            tail,
            random.nextInt(4) == 0 ? LogFullPolicy.BLOCK : LogFullPolicy.OVERFLOW,
            1 + random.nextInt(8));
    List<String> itsProxies = shuffled(proxies, random);
    List<String> copies = shuffled(archives, random);
    boolean isReplica = copies.size() > 1 && random.nextBoolean();
    List<String> itsArchives = isReplica ? copies.subList(0, 1) : copies;
    VolumeRecord record =
        VolumeRecord.builder()
            .version(1)
            .volume(name)
            .kind(VolumeKind.LOGGED)
            .sizeBytes(size(random))
            .device(place + (own ? "/data" : "-data"))
            .storage(storage)
            .archives(itsArchives)
            .primary(itsArchives.getFirst())
            .log(Optional.of(plan))
            .shipping(
                Optional.of(
                    RecordFixtures.shipping(
                        itsProxies,
                        random.nextInt(3) == 0 ? LogReleasePolicy.ARCHIVE : LogReleasePolicy.PROXY,
                        Compression.DEFAULT,
                        random.nextInt(6) == 0 ? 64 << 10 : 0)))
            .build();
    return isReplica ? record.withReplica(copies.getLast()).withVersion(1) : record;
  }

  /** From 128 KiB to 1 MiB, sometimes a few MiB, so that an image has several ranges. */
  private static long size(RandomGenerator random) {
    int blocks = random.nextInt(4) == 0 ? 257 + random.nextInt(500) : 32 + random.nextInt(225);
    return (long) blocks * BLOCK_BYTES;
  }

  private static List<String> shuffled(List<String> names, RandomGenerator random) {
    return names.size() > 1 && random.nextBoolean() ? names.reversed() : names;
  }
}
