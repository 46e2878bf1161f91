@"%~dp0gregor.bat" e2e-latency %*
