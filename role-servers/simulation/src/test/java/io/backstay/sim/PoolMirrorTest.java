package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.lang.reflect.Method;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PoolMirrorTest {
  /** Otherwise only the long simulations would notice that a method has been renamed. */
  @Test
  void theMirroredMethodsExist() {
    assertThat(
            Stream.of(Directory.class, BlockDevice.class, AppendFile.class)
                .flatMap(type -> Stream.of(type.getMethods()))
                .map(Method::getName))
        .containsAll(PoolMirror.REPEATED)
        .containsAll(PoolMirror.INHERITED);
  }
}
