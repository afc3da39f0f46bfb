package quorate;

/**
 * A partition's fence, as a producer or the winner of an election has taken it.
 *
 * @param epoch the fencing token, which grows with every change of the fence
 * @param end one past the last record of the earlier writers
 */
public record Fence(long epoch, long end) { }
