package io.backstay.fake;

import io.backstay.platform.Directory;
import java.io.IOException;
import java.util.Arrays;

/** Damage that a file can suffer while it is not open. */
public enum FileDamage {
  MISSING {
    @Override
    public void applyTo(Directory directory, String file) throws IOException {
      directory.read(file); // a test without a file would prove nothing
      directory.delete(file);
      directory.sync();
    }
  },
  EMPTY {
    @Override
    public void applyTo(Directory directory, String file) throws IOException {
      directory.read(file);
      directory.writeAtomically(file, new byte[0]);
    }
  },
  HALF {
    @Override
    public void applyTo(Directory directory, String file) throws IOException {
      byte[] content = directory.read(file);
      directory.writeAtomically(file, Arrays.copyOf(content, content.length / 2));
    }
  },
  ONE_BIT {
    @Override
    public void applyTo(Directory directory, String file) throws IOException {
      byte[] content = directory.read(file);
      content[content.length / 2] ^= 1;
      directory.writeAtomically(file, content);
    }
  };

  public abstract void applyTo(Directory directory, String file) throws IOException;
}
