@"%~dp0gregor.bat" producer-perf-test %*
