"""Pictures of latency over rate, as programs for gnuplot."""
import math

INK = "#7b838c"  # A picture has no background, so its colours must stand out from white and from black alike.

Lines = dict[str, list[tuple[float, float]]]  # by gnuplot's words for a line's pen and title: records a second, and microseconds


def tics(units: list[str], first: int) -> str:
  """Powers of ten, in units that are a thousand apart."""
  return ", ".join(f"'{10 ** (power % 3)}{units[power // 3]}' 1e{power + first}" for power in range(3 * len(units)))


def latency(title: str, x_label: str, y_label: str, lines: Lines) -> str:
  rates, waits = zip(*(point for points in lines.values() for point in points))
  return "\n".join([
    "set encoding utf8",
    "set terminal svg size 860,540 dynamic noenhanced font 'sans-serif,14'",
    f"set title '{title}' tc '{INK}'",
    f"set xlabel '{x_label}' tc '{INK}'",
    f"set ylabel '{y_label}' tc '{INK}'",
    "set logscale xy",
    f"set xrange [{min(rates) / 2}:{max(rates) * 2}]",
    f"set yrange [{10 ** math.floor(math.log10(min(waits) / 1.2)) * 0.999}:{max(waits) * 2}]",
    f"set xtics nomirror tc '{INK}' ({tics(['', ' k', ' M'], 0)})",
    f"set ytics nomirror tc '{INK}' ({tics([' µs', ' ms', ' s'], 0)})",
    f"set border 3 lc '{INK}'",
    f"set grid lt 1 lw 0.3 lc '{INK}'",
    "set bmargin at screen 0.34",
    f"set key at screen 0.55,0.01 center bottom Left reverse maxrows 5 samplen 4 tc '{INK}'",
    "plot " + ", ".join(f"'-' with linespoints ps 0.9 {words}" for words in lines),
    *(line for points in lines.values() for line in [*(f"{rate} {wait}" for rate, wait in points), "e"]), ""])
