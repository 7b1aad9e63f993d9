import KeyImport

extension Draw {
    mutating func exportSurvey() -> ExportSurvey {
        var survey = ExportSurvey()
        survey.targets = list(0...2) { $0.text() }
        survey.blockers = list(0...2) { ImportError.targetUnusable($0.text()) }
        survey.targetKeyCount = int(0...1_000_000)
        survey.targetLibraryCount = int(0...1_000_000)
        survey.deletedKeyCount = int(0...1_000_000)
        survey.replacedKeyCount = int(0...1_000_000)
        survey.keptKeyCount = int(0...1_000_000)
        survey.isEstimate = bool()
        survey.memoryWarning = optional { $0.text() }
        return survey
    }
}
