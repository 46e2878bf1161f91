package org.apache.kafka.common.utils;

import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;

/** Aiven's plugin needs a class of this name, which Apache Kafka 4.4 has moved to another package. */
public final class ByteBufferInputStream extends ByteArrayInputStream {
    public ByteBufferInputStream(ByteBuffer buffer) {
        super(rest(buffer));
    }

    private static byte[] rest(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes); // the plugin asks the buffer for its size afterwards
        return bytes;
    }
}
