package io.backstay.nbd;

import io.netty.channel.EventLoop;

/** An event loop and the memory that its connections share. */
record EventLoopContext(EventLoop eventLoop, ReceiveBuffers reads, ReplyBuffers replies) {}
