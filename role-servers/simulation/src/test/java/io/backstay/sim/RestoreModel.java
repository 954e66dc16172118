package io.backstay.sim;

/** A completed restore target. Its data must never change. */
record RestoreModel(String operation, SimulatedHost host, String path, ModelImage image) {}
