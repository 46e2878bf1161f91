@"%~dp0gregor.bat" consumer-perf-test %*
