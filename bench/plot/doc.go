// Package plot draws benchmark results as SVG: bar charts that compare the servers in each case,
// and line charts of latencies. Each picture has its own background, and colours for light and dark
// themes.
package plot
