package io.backstay.host.group;

import io.backstay.authority.PeerUri;
import io.backstay.device.AtomicFiles;
import io.backstay.model.OperatorList;
import io.backstay.model.SignedContent;
import io.backstay.pki.CertificateFiles;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/** The group's operators, as stored on the first host and in the recovery kit. */
public final class OperatorStore {
  private final GroupLayout layout;

  public OperatorStore(GroupLayout layout) {
    this.layout = layout;
  }

  private Path file() {
    return layout.operatorDirectory().resolve("operators");
  }

  /** The newest list; empty if only the first host's own operator has ever existed. */
  public Optional<SignedContent> readSigned() throws IOException {
    return Files.exists(file())
        ? Optional.of(Cbor.read(Files.readAllBytes(file()), SignedContent.class))
        : Optional.empty();
  }

  public OperatorList list(String group) throws IOException {
    Optional<SignedContent> signed = readSigned();
    OperatorList known =
        signed.isPresent()
            ? Cbor.read(signed.get().content().toArray(), OperatorList.class)
            : new OperatorList(group, 0, new TreeMap<>(), new TreeSet<>());
    // The first host's keys may be new, because lost keys are regenerated.
    List<String> own = readKeyHashes(OperatorCredentials.ofFirstHostOperator(layout));
    return known.keys().containsAll(own)
        ? known
        : known.withOperator(OperatorCredentials.NAME, own);
  }

  /** Signs the updated list with this host's operator key. */
  public SignedContent signAndWrite(OperatorList next) throws IOException {
    SignedContent signed =
        OperatorCredentials.ofFirstHostOperator(layout).signing().load().sign(Cbor.write(next));
    AtomicFiles.replace(file(), Cbor.write(signed));
    return signed;
  }

  /** The keys for TLS and for signatures. */
  public static List<String> readKeyHashes(OperatorCredentials files) throws IOException {
    List<String> keys = new ArrayList<>();
    for (Path file : List.of(files.certificate(), files.signing().certificate()))
      keys.add(PeerUri.keyHash(CertificateFiles.readCertificate(file)));
    return keys;
  }
}
