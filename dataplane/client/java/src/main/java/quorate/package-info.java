/**
 * The client of Quorate, a replicated log. Start with {@link quorate.Client}.
 *
 * <p>Any thread may call any method, and a closed object throws {@link java.lang.IllegalStateException}. Other
 * failures are a {@link quorate.QuorateException}. An interrupt ends a wait with the code {@code INTERRUPTED} and loses
 * no record; {@code close} ignores interrupts.
 *
 * <p>Settings have the names that libquorate's headers list. A {@code Boolean} becomes "yes" or "no", a
 * {@code Duration} becomes milliseconds, and any other value becomes its {@code toString()}.
 */
package quorate;
