package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.bucket.LocalS3Server;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rules Q3 and Q7 on hosts that were installed from the package. The archive is on a joined host,
 * and the store has a certificate from a private authority.
 */
@Tag("hosts")
@Tag("s3")
class PackagedBucketIT {
  private static final String INSTALL =
      "apt-get install --yes --no-install-recommends /backstay.deb";
  private static final String SECRETS =
      "export AWS_ACCESS_KEY_ID=access AWS_SECRET_ACCESS_KEY=secret; echo 'seven purple kettles drift north' >/passphrase";
  private static final String UNTRUSTED =
      "s3://backups/site --endpoint https://h3:8333 --passphrase-file /passphrase";
  private static final String BUCKET = UNTRUSTED + " --ca-file /store.pem";

  @TempDir private Path scratch;

  @Test
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void aJoinedHostUploadsAndAFreshHostRestores() throws Exception {
    String weed = LocalS3Server.program("weed");
    try (RealHosts hosts = RealHosts.fresh(scratch, "h1", "h2", "h3")) {
      startStore(hosts, weed);
      join(hosts);
      assertThat(hosts.run("h2", SECRETS, "backstay bucket add cloud " + BUCKET).err())
          .contains("run this command on h1");
      assertThat(hosts.run("h1", SECRETS, "backstay bucket add cloud " + UNTRUSTED).err())
          .contains("--ca-file");
      String digest =
          hosts.succeed(
              "h1",
              List.of(
                  SECRETS,
                  "head -c 40M /dev/urandom >/volume.img",
                  "{",
                  "backstay volume add vol0 --kind plain --device /volume.img --archive a1",
                  "backstay backup full vol0",
                  "backstay bucket add cloud --lock 2d " + BUCKET,
                  "backstay policy add all --volumes '*' --every 1d --keep 14d --copy cloud",
                  "backstay schedule trigger all-copy-cloud",
                  "timeout 180 sh -c 'until backstay point list vol0 --archive cloud -o json | grep lockedUntil; do :; done'",
                  "backstay drill restore --volume vol0 --archive cloud",
                  "} >&2",
                  "sha256sum </volume.img"));
      assertThat(hosts.succeed("h2", List.of("backstay bucket status -o text")))
          .contains("locked for 2d", "vol0");

      hosts.succeed("wipe", "h1");
      hosts.succeed("wipe", "h2");
      hosts.succeed("up", "h1");
      hosts.copyPackage("h1");
      hosts.succeed("copy", scratch.resolve("store.pem").toString(), "h1:/store.pem");
      hosts.succeed(
          "h1",
          List.of(
              INSTALL,
              SECRETS,
              "backstay bucket restore %s vol0 --to /restored.img".formatted(BUCKET)));
      assertThat(hosts.succeed("h1", List.of("sha256sum </restored.img"))).isEqualTo(digest);

      // The volume's archive was on h2, which does not come back.
      hosts.succeed(
          "h1",
          List.of(SECRETS, "backstay kit restore " + BUCKET, "backstay up --replace c0,s0,p0,a0"));
      String fetch = "backstay replicate vol0 --to a0 --archive cloud";
      assertThat(hosts.run("h1", "backstay doctor -o text").out()).contains(fetch);
      hosts.succeed("h1", List.of(fetch, "backstay restore vol0 --in-place --archive a0 --yes"));
      assertThat(hosts.succeed("h1", List.of("sha256sum </volume.img"))).isEqualTo(digest);
    }
  }

  private void startStore(RealHosts hosts, String weed) throws Exception {
    hosts.succeed("copy", weed, "h3:/weed");
    hosts.succeed(
        "h3",
        List.of(
            "chmod +x /weed; mkdir /store",
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=h3 -addext subjectAltName=DNS:h3 -keyout /store.key -out /store.pem",
            "systemd-run -E AWS_ACCESS_KEY_ID=access -E AWS_SECRET_ACCESS_KEY=secret /weed server -dir=/store -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=50 -s3 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0 -s3.cert.file=/store.pem -s3.key.file=/store.key",
            "timeout 120 sh -c 'until echo s3.bucket.create -name backups -withLock | /weed shell -master 127.0.0.1:9333 && echo s3.bucket.list | /weed shell -master 127.0.0.1:9333 | grep backups; do :; done'"));
    Path certificate = Files.copy(hosts.pathOn("h3", "/store.pem"), scratch.resolve("store.pem"));
    for (String host : List.of("h1", "h2"))
      hosts.succeed("copy", certificate.toString(), host + ":/store.pem");
  }

  private static void join(RealHosts hosts) throws Exception {
    hosts.copyPackage("h1", "h2");
    for (String host : List.of("h1", "h2")) hosts.succeed(host, List.of(INSTALL));
    String invitation =
        hosts.succeed(
            "h1",
            List.of(
                SECRETS,
                "backstay up --address h1 >&2",
                "backstay kit write /first.kit --passphrase-file /passphrase >&2",
                "backstay host invite h2 --archives 1 --workers 0"));
    hosts.succeed("h2", List.of("backstay join " + invitation.strip()));
  }
}
