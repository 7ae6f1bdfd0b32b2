@echo off
rem Builds gache when its sources have changed (MSBuild decides), then runs it, as the script gache does. Windows is for development: see docs/guarantees.md.
rem Exit codes of the script itself: 125 the build failed, 127 no .NET SDK. All others are the program's.
setlocal
set "root=%~dp0"
set "program=%root%.gache-build\windows\gache.exe"
set "log=%root%.gache-build\build.log"
where dotnet >nul 2>nul || (
  if exist "%program%" (
    echo gache: there is no "dotnet" on the PATH, so the sources are not built; starting the program that was built before 1>&2
    goto run
  )
  echo gache: needs the .NET SDK 11, and there is no "dotnet" on the PATH; see https://dot.net/download 1>&2
  exit /b 127
)
if not exist "%root%.gache-build" mkdir "%root%.gache-build"
if not exist "%program%" echo gache: building for the first time; this takes some minutes ... 1>&2
dotnet build "%root%src\Programs.proj" -c Release -o "%root%.gache-build\windows" --artifacts-path "%root%.gache-build\artifacts" --disable-build-servers -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false >"%log%" 2>&1
if errorlevel 1 (
  rem A node that runs holds its files, so the build cannot replace them: start what is there.
  findstr /c:"MSB3021" /c:"MSB3027" "%log%" >nul && if exist "%program%" goto run
  rem Errors in the sources are shown. All others may be the machine's or the network's, and keep no program from starting.
  findstr /r /c:"error CS[0-9]" /c:"error MSB4[0-9]" "%log%" >nul || if exist "%program%" (
    echo gache: the sources cannot be built, see "%log%"; starting the program that was built before 1>&2
    goto run
  )
  type "%log%" 1>&2
  echo gache: the build failed; its output is above 1>&2
  exit /b 125
)
:run
"%program%" %*
exit /b %errorlevel%
