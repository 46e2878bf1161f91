@"%~dp0gregor.bat" share-consumer-perf-test %*
